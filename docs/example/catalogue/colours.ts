/** The colours that products come in, with their CSS values. */
export const colours: ReadonlyMap<string, string> = new Map([
  ["Black", "#33373d"],
  ["Grey", "#8b949c"],
  ["Navy", "#2d456e"],
  ["Blue", "#4a8fc4"],
  ["Teal", "#23837f"],
  ["Green", "#5c7f4a"],
  ["Yellow", "#e5b13a"],
  ["Orange", "#dd7636"],
  ["Red", "#b9413a"],
  ["Plum", "#7b4668"],
  ["Brown", "#8a5d3b"],
  ["Sand", "#c9b08a"],
]);
