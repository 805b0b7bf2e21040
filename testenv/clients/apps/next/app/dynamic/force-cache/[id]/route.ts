export { deleteCup as GET } from "../../../tidal";

export const fetchCache = "force-cache";
