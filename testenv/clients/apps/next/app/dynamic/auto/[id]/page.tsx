export { title as default } from "../../../tidal";

export const fetchCache = "auto";
