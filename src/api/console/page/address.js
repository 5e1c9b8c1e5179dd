// The addresses of keys, prefixes and leases within the page.

import { hexId } from './format.js';
import { moveTo } from './place.js';

// In the URL, a key's plain characters appear as text, and other bytes are percent-encoded.
const isPlain = (character) => character > ' ' && character < '\x7f' && !'%?#"<>`'.includes(character);
const escaped = (character) => `%${character.charCodeAt(0).toString(16).padStart(2, '0')}`;

/** The address of a prefix has a "?" before the name. */
export const address = (key, isPrefix = false) => `#/keys/${isPrefix ? '?' : ''}${[...key].map((each) => (isPlain(each) ? each : escaped(each))).join('')}`;
export const keyOf = (path) => path.replace(/%([0-9a-f]{2})/gi, (all, hex) => String.fromCharCode(parseInt(hex, 16)));
export const leaseAddress = (id) => `#/leases/${hexId(id)}`;

export const goTo = (key, isPrefix = false) => moveTo(address(key, isPrefix));
export const goToOverview = () => moveTo('#/keys/');
