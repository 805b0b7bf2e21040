export { title as default } from "../../tidal";

export const runtime = "edge";
