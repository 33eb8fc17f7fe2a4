/** Whether a file of the site is loaded only when it is needed, and so is not part of a first visit. */
export const isOnDemand = (name: string): boolean =>
  /^(python|nodes|typescript|solutions|book|licences.txt)\b/.test(name);
