export { title as default } from "../../tidal";

export const revalidate = 1;
