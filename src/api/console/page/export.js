// Exports a prefix, as `kvorumctl export` does.

import { fromBase64, toText } from './api.js';
import { openDialog } from './dialog.js';
import { h } from './dom.js';
import { keyCommand } from './format.js';
import { download, fileName } from './output.js';
import { readAll, ttlsOf } from './prefix_reader.js';
import { t } from './text.js';
import { nameBlock } from './widgets.js';

function named(name, encoded = '') {
  const text = toText(fromBase64(encoded));
  return text === null ? { [`${name}_base64`]: encoded } : { [name]: text };
}

export function exportPrefix(prefix) {
  const file = `${fileName(prefix) || 'keys'}.jsonl`;
  openDialog(t('Export the keys'), () => ({
    content: [nameBlock(prefix), h('p', { class: 'soft' }, t('A file with one line for each key, for kvorumctl import.'))],
    command: `${keyCommand('export', prefix)} > ${file}`,
    label: t('Download'),
    submit: async ({ stop: { signal } }) => {
      const pairs = [...(await readAll(prefix, 0, signal)).values()];
      if (pairs.length === 0) throw new Error(t('No key begins with this name.'));
      const ttls = await ttlsOf(pairs, signal);
      const line = ({ key, value, lease }) => JSON.stringify({
        ...named('key', key), ...named('value', value), ...(lease && { lease: BigInt(lease).toString(16), ttl: ttls.get(lease) }),
      });
      download(pairs.map((pair) => `${line(pair)}\n`), file);
    },
  }), { onlyReads: true });
}
