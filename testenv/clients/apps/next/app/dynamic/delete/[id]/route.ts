export { deleteCup as GET } from "../../../tidal";
