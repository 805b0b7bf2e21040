// typescript-eslint needs the JavaScript API of TypeScript 6, so package.json installs that version under the name "typescript".
// TypeScript 7, which provides tsc, is installed as "@typescript/native".

import typescript from "typescript-eslint";

export default [
  { ignores: ["eslint.config.js"] },
  ...typescript.configs.recommendedTypeChecked,
  {
    languageOptions: { parserOptions: { projectService: true } },
    rules: {
      eqeqeq: "error",
      "@typescript-eslint/no-floating-promises": ["error", { allowForKnownSafeCalls: [{ from: "package", package: "node:test", name: ["test", "describe"] }] }],
    },
  },
];
