// The browser's part of `wheelhouse login`.
// usage: node cli.mjs URL USER BUTTON

import { authorize, withBrowser } from "./person.mjs";

await withBrowser((browser) => authorize(browser, ...process.argv.slice(2)));
