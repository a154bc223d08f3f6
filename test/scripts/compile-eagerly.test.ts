import { Script } from "node:vm";
import { expect, it } from "vitest";
import { compileEagerly } from "../../scripts/support/compile-eagerly.ts";

const MODULES = `var n=(a,b)=>()=>(b||a((b={exports:{}}).exports,b),b.exports);
var x=n((e,t)=>{t.exports={one:1,two:"});",list:[1,2,3]}}),y=n(e=>{e.x=x()});`;

it("functions that make modules are compiled beforehand, and do what they did", () => {
  const changed = compileEagerly(MODULES);
  expect(changed).toContain("x=n(((e,t)=>{");
  expect(changed).toContain("y=n((e=>{e.x=x()}))");
  const compiledBytes = (text: string) => new Script(text).createCachedData().length;
  expect(compiledBytes(changed)).toBeGreaterThan(compiledBytes(MODULES) + 200);
  expect(new Script(`${changed}y()`).runInNewContext()).toEqual({ x: { one: 1, two: "});", list: [1, 2, 3] } });
});

it("all else stays as it is", () => {
  const other = "export const a=f(()=>1,2);const b=(()=>2)();function c(){var d=g(()=>3);return d}";
  expect(compileEagerly(other)).toBe(other);
});
