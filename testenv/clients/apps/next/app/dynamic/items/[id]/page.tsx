export { title as default } from "../../../tidal";
