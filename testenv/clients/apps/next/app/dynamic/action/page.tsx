import { cookies } from "next/headers";
import type { ReactNode } from "react";
import { deleteCup, title } from "../../tidal";

async function submit(): Promise<void> {
  "use server";
  await deleteCup();
  (await cookies()).set("title", await title());
}

export default function Page(): ReactNode {
  return <form action={submit} />;
}
