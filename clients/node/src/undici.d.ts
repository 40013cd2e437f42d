// The main module of undici would replace the dispatcher of the application's fetch, and does not load under jsdom.
// package.json pins the version, because this path is no public API.
declare module "undici/lib/dispatcher/client.js" {
  export { Client as default } from "undici";
}
