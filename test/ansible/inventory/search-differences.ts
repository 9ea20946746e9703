/**
 * Searches for inventories and values that fleet reads otherwise than ansible-core 2.18. Not part of the tests:
 *   npx tsx test/ansible/inventory/search-differences.ts [inventories] [values] [seed]
 * With `record` as the only argument it writes recorded-answers.jsonl, with which the tests compare.
 */

import { writeFileSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { jsonText } from '../../../src/core/whole-number.ts';
import { ansibleVersions } from '../oracle/outcome.ts';
import { readByAnsible, readByFleet, valuesByAnsible } from './nasty-reading.ts';
import { Dice, inventoryOf } from './random-inventory.ts';
import { randomText, sameValue, valueByFleet, type WrittenText } from './random-values.ts';

/** What is recorded, with seed 1. More would make the tests slow. */
const RECORDED = { inventories: 120, values: 900 };

const say = (text: string): void => void process.stdout.write(`${text}\n`);
const isRecording = process.argv[2] === 'record';
const given = (place: number, usual: number): number => Number(process.argv[place] ?? usual);
const inventories = isRecording ? RECORDED.inventories : given(2, 200);
const values = isRecording ? RECORDED.values : given(3, 5000);
const seed = isRecording ? 1 : given(4, Date.now() % 100_000);

const files = Array.from({ length: inventories }, (_item, number) => inventoryOf(seed, number));
const dice = new Dice(seed);
const texts = [
  ...new Map(
    Array.from({ length: values }, () => randomText(dice)).map((one) => [one.join(' '), one]),
  ).values(),
];
const lists = (await readByAnsible(files.map((one) => ({ files: one })))).map(({ list }) => list);
const answers = await valuesByAnsible(texts);
if (isRecording) {
  const version = `ansible-core ${ansibleVersions['2.18']}`;
  const rows = [
    [version],
    ...lists.map((list) => ['inventory', list]),
    // What Ansible refuses fleet may take.
    ...texts.flatMap((text, at) => (answers[at] ? [[...text, ...answers[at]]] : [])),
  ];
  const lines = rows.map((row) => `${jsonText(row)}\n`);
  writeFileSync(new URL('./recorded-answers.jsonl', import.meta.url), lines.join(''));
} else {
  say(`seed ${seed}`);
  let different = 0;
  const tell = (what: string, fleet: unknown, ansible: unknown): void => {
    different += 1;
    say(`${what}\n  fleet:   ${jsonText(fleet)}\n  ansible: ${jsonText(ansible)}`);
  };
  for (const [number, one] of files.entries()) {
    const { list, said } = await readByFleet({ files: one });
    if (isDeepStrictEqual(list, lists[number])) continue;
    tell(
      Object.entries(one)
        .map(([path, text]) => `--- ${path}\n${text}`)
        .join(''),
      list ?? said,
      lists[number],
    );
  }
  for (const [at, text] of (texts as readonly WrittenText[]).entries()) {
    const answer = answers[at];
    if (answer && !sameValue(valueByFleet(text), answer)) tell(text.join(' '), valueByFleet(text), answer);
  }
  say(`${different} of ${files.length} inventories and ${texts.length} values differ`);
  process.exitCode = different === 0 ? 0 : 1;
}
