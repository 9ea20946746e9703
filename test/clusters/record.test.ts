import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import type { Member } from '../../src/clusters/member.ts';
import { DoneRecord } from '../../src/clusters/record.ts';
import { emptyFolder } from '../cli/run-fleet.ts';
import { shops } from './members.ts';

const [one, two, three] = shops(3) as [Member, Member, Member];

async function doneIn(record: DoneRecord): Promise<boolean[]> {
  await record.read();
  return [one, two, three].map((member) => record.doneAt(member) !== undefined);
}

it('keeps what runs at the same time have done, for their owner alone', async () => {
  const at = emptyFolder();
  const records = [new DoneRecord('up', 'all', at), new DoneRecord('up', 'all', at)] as const;
  await Promise.all([records[0].add(one), records[1].add(two), records[1].add(one)]);
  expect(await doneIn(new DoneRecord('up', 'all', at))).toEqual([true, true, false]);
  const [folder = ''] = readdirSync(at);
  expect(statSync(join(at, folder)).mode & 0o777).toBe(0o700);
  for (const name of readdirSync(join(at, folder)))
    expect(statSync(join(at, folder, name)).mode & 0o777).toBe(0o600);
});

it('counts a cluster as left if what is to be done there has changed', async () => {
  const at = emptyFolder();
  await new DoneRecord('up', 'all', at).add({ ...one, inputs: 'of yesterday' });
  expect(await doneIn(new DoneRecord('up', 'all', at))).toEqual([false, false, false]);
});

it('tells commands and choices apart, and is gone when it is removed', async () => {
  const at = emptyFolder();
  const record = new DoneRecord('up', 'all', at);
  await record.add(one);
  expect(await doneIn(new DoneRecord('upgrade', 'all', at))).toEqual([false, false, false]);
  expect(await doneIn(new DoneRecord('up', 'site=north', at))).toEqual([false, false, false]);
  await record.remove();
  expect(readdirSync(at)).toEqual([]);
});

it('works again on clusters whose file is damaged or of another format', async () => {
  const at = emptyFolder();
  const record = new DoneRecord('up', 'all', at);
  await record.add(one);
  await record.add(two);
  const folder = join(at, readdirSync(at)[0] ?? '');
  for (const name of readdirSync(folder)) {
    const text = readFileSync(join(folder, name), 'utf8');
    const isOne = text.includes('"shop-1"');
    writeFileSync(join(folder, name), isOne ? text.slice(0, 20) : text.replace('"format":1', '"format":2'));
  }
  expect(await doneIn(new DoneRecord('up', 'all', at))).toEqual([false, false, false]);
});

it('begins anew two weeks after the last cluster', async () => {
  const at = emptyFolder();
  await new DoneRecord('up', 'all', at).add(one);
  const afterDays = async (days: number) => {
    const record = new DoneRecord('up', 'all', at);
    await record.read(new Date(Date.now() + days * 24 * 3_600_000));
    return record.doneAt(one) !== undefined;
  };
  expect([await afterDays(13), await afterDays(15), await afterDays(13)]).toEqual([true, false, false]);
});
