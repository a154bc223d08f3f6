import { parse } from "acorn";

/**
 * Makes V8 compile bundled CommonJS modules together with the code around them, so that its code cache contains them.
 * A bundler turns each into a function, `var a=b((c,d)=>{…})`, which V8 compiles only at its first call. In parentheses
 * V8 expects a function to be called at once, and compiles it eagerly.
 */
export function compileEagerly(text: string): string {
  const { body } = parse(text, { ecmaVersion: "latest", sourceType: "module" });
  const declared = body.flatMap((statement) =>
    statement.type === "VariableDeclaration" ? statement.declarations : [],
  );
  let done = "";
  let at = 0;
  for (const { init } of declared) {
    const [given, ...more] = init?.type === "CallExpression" ? init.arguments : [];
    if (given?.type !== "ArrowFunctionExpression" || more.length > 0) continue;
    done += `${text.slice(at, given.start)}(${text.slice(given.start, given.end)})`;
    at = given.end;
  }
  return done + text.slice(at);
}
