import { type CanActivate, Controller, Module, Post, Req, type Type } from "@nestjs/common";
import type { Request } from "express";

/** A module with one POST route per handler. Node cannot run decorator syntax, so the decorators are called. */
export function moduleOf(handlers: Readonly<Record<string, (request: Request) => unknown>>): Type {
  class Routes {}
  class App {}
  Object.assign(Routes.prototype, handlers);
  for (const [path, value] of Object.entries(handlers)) {
    Req()(Routes.prototype, path, 0);
    Post(path)(Routes.prototype, path, { value });
  }
  Controller()(Routes);
  Module({ controllers: [Routes] })(App);
  return App;
}

/** Sets `request.user`, as a Passport guard does. */
export const AUTHENTICATION: CanActivate = {
  canActivate(context) {
    const request = context.switchToHttp().getRequest();
    request.user = { id: request.headers["x-user"] };
    return true;
  },
};
