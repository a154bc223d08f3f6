/** Finds the parts of an object that `JSON.stringify` does not see. */

/** True for object literals of any realm: Jest runs tests in a realm of their own. */
export function isPlain(value: object): boolean {
  const prototype = Object.getPrototypeOf(value);
  return prototype === Object.prototype || prototype === null || Object.getPrototypeOf(prototype) === null;
}

/** `Object`, `Map`, `Promise` and so on. */
export function kindOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice("[object ".length, -1);
}

/** The names of inherited getters and data fields, without methods. */
export function inheritedFields(value: object): string[] {
  if (isPlain(value)) return [];
  const prototype: object = Object.getPrototypeOf(value);
  const names = Object.entries(Object.getOwnPropertyDescriptors(prototype))
    .filter(([, field]) => typeof field.value !== "function")
    .map(([name]) => name);
  return [...names, ...inheritedFields(prototype)].filter((name) => !Object.hasOwn(value, name));
}
