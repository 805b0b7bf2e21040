// Prints a program that uses the entire public API of one entry point of the tidaldb package:
//
//   node generate.mts src/page.ts tidaldb/page
//
// A later version is compatible if the program still compiles and runs. Each check is one line, which ends with the name that it uses.

import path from "node:path";
import * as ast from "@typescript/native/ast";
import * as ts from "@typescript/native/sync";

const [entryFile, specifier] = process.argv.slice(2);
if (entryFile === undefined || specifier === undefined) throw new Error("usage: generate.mts ENTRY_FILE SPECIFIER");

const sourceDir = path.resolve(entryFile, "..");
using api = new ts.API();
const program = api.createProgram([entryFile, path.join(sourceDir, "index.ts")], {
  strict: true,
  exactOptionalPropertyTypes: true,
  target: ts.ScriptTarget.ES2022,
  module: ts.ModuleKind.NodeNext,
  types: [],
});
const { checker } = program.getProject();

/** The name of a part of the API, and a statement that uses it. */
type Check = [name: string, statement: string];

interface Export {
  name: string;
  symbol: ts.Symbol;
  declaration: ast.Declaration;
  /** False for types, and for classes that are exported with `export type`. */
  isValue: boolean;
}

function exportsOf(file: string): Export[] {
  const source = program.getSourceFile(file);
  const module = source && checker.getSymbolAtLocation(source);
  if (!module) throw new Error(`${file} is not a module`);

  return checker.getExportsOfModule(module).map((exported) => {
    const symbol = exported.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
    const isTypeOnly = ast.isTypeOnlyImportOrExportDeclaration(declarationOf(exported));
    const isValue = symbol.valueDeclaration !== undefined && !isTypeOnly;
    return { name: exported.name, symbol, declaration: declarationOf(symbol), isValue };
  });
}

function declarationOf(symbol: ts.Symbol): ast.Declaration {
  const declaration = symbol.declarations[0]?.resolve();
  if (!declaration) throw new Error(`${symbol.name} has no declaration`);
  return declaration;
}

function isInPackage(node: ast.Node): boolean {
  return node.getSourceFile().fileName.startsWith(sourceDir);
}

function render(type: ts.Type): string {
  return checker.typeToString(type, undefined, ts.TypeFormatFlags.NoTruncation | ts.TypeFormatFlags.UseAliasDefinedOutsideCurrentScope);
}

function oneLine(node: ast.Node): string {
  return api.printer.printNode(node).replace(/\s+/g, " ");
}

type TypeParameters = readonly ast.TypeParameterDeclaration[];

function typeParametersOf(declaration: ast.Declaration): TypeParameters {
  return (declaration as { typeParameters?: TypeParameters }).typeParameters ?? [];
}

function angled(list: string[]): string {
  return list.length > 0 ? `<${list.join(", ")}>` : "";
}

function instantiate(name: string, declaration: ast.Declaration): string {
  return name + angled(typeParametersOf(declaration).map((parameter) => parameter.name.text));
}

function lambda(generics: TypeParameters, parameters: string[], result: string, expression: string): string {
  return `void (${angled(generics.map(oneLine))}(${parameters.join(", ")}): ${result} => ${expression});`;
}

function publicMembers(type: ts.Type): ts.Symbol[] {
  return type.getProperties().filter((member) => {
    const declaration = member.valueDeclaration?.resolve();
    if (!declaration || !isInPackage(declaration) || member.name.startsWith("#")) return false;
    return !(ast.getCombinedModifierFlags(declaration) & ts.ModifierFlags.NonPublicAccessibilityModifier);
  });
}

/** Calls a signature with only the required arguments, and with all of them. */
function* callChecks(name: string, callee: string, signature: ts.Signature, owner?: Export): Generator<Check> {
  const generics = signature.getTypeParameters().map((type) => declarationOf(type.getSymbol()!) as ast.TypeParameterDeclaration);
  const target = callee + angled(generics.map((parameter) => parameter.name.text));

  const declarations: string[] = [];
  if (owner) {
    generics.unshift(...typeParametersOf(owner.declaration));
    declarations.push(`instance: ${instantiate(owner.name, owner.declaration)}`);
  }

  const required: string[] = [];
  const all: string[] = [];
  for (const parameter of signature.getParameters()) {
    const declaration = declarationOf(parameter) as ast.ParameterDeclaration;
    const argument = declaration.dotDotDotToken ? `...${parameter.name}` : parameter.name;
    declarations.push(`${parameter.name}: ${render(checker.getTypeOfSymbol(parameter))}`);
    all.push(argument);
    if (!checker.isOptionalParameter(declaration)) required.push(argument);
  }

  for (const passed of new Set([required.join(", "), all.join(", ")])) {
    yield [name, lambda(generics, declarations, render(signature.getReturnType()), `${target}(${passed})`)];
  }
}

/** Reads each member of a class or a response, so its types may become narrower. */
function* readChecks(owner: Export): Generator<Check> {
  const generics = typeParametersOf(owner.declaration);
  const instance = `instance: ${instantiate(owner.name, owner.declaration)}`;

  for (const member of publicMembers(checker.getDeclaredTypeOfSymbol(owner.symbol))) {
    const name = `${owner.name}.${member.name}`;
    const type = checker.getTypeOfSymbol(member);
    if (member.flags & ts.SymbolFlags.Method) {
      for (const signature of type.getCallSignatures()) yield* callChecks(name, `instance.${member.name}`, signature, owner);
    } else {
      yield [name, lambda(generics, [instance], render(type), `instance.${member.name}`)];
    }
  }
}

/** Returns the type of a field or method as it was declared. The checker would add undefined to that of an optional field. */
function declaredType(member: ts.Symbol): string {
  const declaration = declarationOf(member);
  return ast.isPropertySignatureDeclaration(declaration) ? oneLine(declaration.type!) : render(checker.getTypeOfSymbol(member));
}

/** Constructs a request with each of its fields, so they may become wider or optional. */
function* requestChecks({ name, symbol, declaration }: Export): Generator<Check> {
  const fields = publicMembers(checker.getDeclaredTypeOfSymbol(symbol));
  for (const field of fields) {
    const present = fields.filter((other) => other === field || !(other.flags & ts.SymbolFlags.Optional));

    const parameters = present.map((each) => `_${each.name}: ${declaredType(each)}`);
    const entries = present.map((each) => `${each.name}: _${each.name}`).join(", ");
    yield [`${name}.${field.name}`, lambda(typeParametersOf(declaration), parameters, instantiate(name, declaration), `({ ${entries} })`)];
  }
}

function* valueChecks({ name, symbol }: Export, exported: Set<string>): Generator<Check> {
  const type = checker.getTypeOfSymbol(symbol);
  for (const signature of type.getCallSignatures()) yield* callChecks(name, name, signature);
  for (const signature of type.getConstructSignatures()) yield* callChecks(name, `new ${name}`, signature);

  // Types are structural, so only a run-time check notices that an error has lost its base class.
  for (const base of checker.getDeclaredTypeOfSymbol(symbol).getBaseTypes() ?? []) {
    const parent = base.getSymbol()!.name;
    if (parent === "Error" || exported.has(parent)) {
      yield [name, `if (!(${name}.prototype instanceof ${parent})) throw new Error("${name} must extend ${parent}");`];
    }
  }
}

/** Returns the declarations of the package's types that occur in the parameters of exported functions and methods, at any depth. */
function requestTypes(exports: Export[]): Set<ast.Declaration> {
  const found = new Set<ast.Declaration>();

  function visit(node: ast.Node): void {
    node.forEachChild(visit);

    const reference = ast.isIdentifier(node) ? checker.getSymbolAtLocation(node) : undefined;
    if (!reference) return;
    const symbol = reference.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(reference) : reference;
    if (!(symbol.flags & (ts.SymbolFlags.Interface | ts.SymbolFlags.TypeAlias))) return;

    const declaration = declarationOf(symbol);
    if (isInPackage(declaration) && !found.has(declaration)) {
      found.add(declaration);
      visit(declaration);
    }
  }

  // An error's constructor takes a response.
  for (const { symbol, isValue } of exports.filter(({ name }) => !name.endsWith("Error"))) {
    const callables = publicMembers(checker.getDeclaredTypeOfSymbol(symbol));
    if (isValue) callables.push(symbol);

    for (const type of callables.map((callable) => checker.getTypeOfSymbol(callable))) {
      const signatures = [...type.getCallSignatures(), ...type.getConstructSignatures()];
      for (const parameter of signatures.flatMap((signature) => signature.getParameters())) visit(declarationOf(parameter));
    }
  }
  return found;
}

function* allChecks(exports: Export[]): Generator<Check> {
  const exported = new Set(exports.map(({ name }) => name));

  // tidaldb/page also exports the request types of methods that only the main entry point has.
  const requests = requestTypes([...exports, ...exportsOf(path.join(sourceDir, "index.ts"))]);

  // Signatures mention aliases that users cannot import, so the program gets its own copies.
  for (const declaration of requests) {
    if (ast.isTypeAliasDeclaration(declaration) && !exported.has(declaration.name.text)) yield [declaration.name.text, oneLine(declaration)];
  }

  for (const each of exports) {
    const { name, declaration, isValue } = each;
    yield [name, `import ${isValue ? "" : "type "}{ ${name} } from "${specifier}";`];
    if (isValue) yield* valueChecks(each, exported);

    const generics = typeParametersOf(declaration);
    const hasDefaults = generics.length > 0 && generics.every((parameter) => parameter.defaultType);
    if (hasDefaults && !ast.isFunctionDeclaration(declaration)) {
      const explicit = name + angled(generics.map((parameter) => oneLine(parameter.defaultType!)));
      yield [name, lambda([], [`value: ${name}`], explicit, "value")];
    }

    if (ast.isTypeAliasDeclaration(declaration)) {
      yield [name, lambda(generics, [`value: ${oneLine(declaration.type)}`], instantiate(name, declaration), "value")];
    } else if (requests.has(declaration)) {
      yield* requestChecks(each);
    } else {
      yield* readChecks(each);
    }
  }
}

for (const [name, statement] of allChecks(exportsOf(entryFile))) console.log(`${statement} // ${name}`);
