export { title as default } from "../../tidal";

export const dynamic = "error";
