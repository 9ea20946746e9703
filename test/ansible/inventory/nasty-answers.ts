/** Writes what ansible-core 2.18 makes of the nasty inventories: npx tsx test/ansible/inventory/nasty-answers.ts */

import { writeFileSync } from 'node:fs';
import { jsonText } from '../../../src/core/whole-number.ts';
import { NASTY_INVENTORIES } from './nasty-inventories.ts';
import { readByAnsible } from './nasty-reading.ts';

const answers = await readByAnsible(Object.values(NASTY_INVENTORIES));
const byName = Object.keys(NASTY_INVENTORIES).map((name, index) => [
  name,
  { list: answers[index]?.list, patterns: answers[index]?.patterns },
]);
writeFileSync(
  new URL('./nasty-answers.json', import.meta.url),
  `${jsonText(Object.fromEntries(byName), 1)}\n`,
);
