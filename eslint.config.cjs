// scripts/lint installs these packages.
const js = require('@eslint/js');
const globals = require('globals');

module.exports = [
  js.configs.recommended,
  { files: ['src/api/console/page/*.js'], languageOptions: { globals: globals.browser } },
  // These patterns tell text from binary values.
  { files: ['src/api/console/page/values.js'], rules: { 'no-control-regex': 'off' } },
  { files: ['*.cjs', 'tests/**/*.js'], languageOptions: { sourceType: 'commonjs', globals: globals.node } },
];
