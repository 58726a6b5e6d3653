import js from "@eslint/js";
import { defineConfig } from "eslint/config";
import ts from "typescript-eslint";

export default defineConfig(
  { ignores: ["**/dist/"] },
  js.configs.recommended,
  ts.configs.recommendedTypeChecked,
  { languageOptions: { parserOptions: { projectService: true } } },
  { rules: { eqeqeq: "error" } },
  // tsc checks the web page's names against the types of the DOM.
  { files: ["admin/internal/page/**"], rules: { "no-undef": "off" } },
);
