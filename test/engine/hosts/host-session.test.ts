import { expect, test } from 'vitest';
import { raw } from '../../../src/core/shell.ts';
import type { ApiFact } from '../../../src/engine/fact.ts';
import { Sessions } from '../../../src/engine/hosts/sessions.ts';
import { LocalConnection } from '../../../src/ssh/local-connection.ts';
import { here } from '../run-here.ts';

/** Whether a query writes to the stdout of the session's shell, without a process in between. */
const writesDirectly = (key: string) => ({
  key,
  sh: raw('[ /proc/self/fd/1 -ef /proc/$$/fd/1 ]'),
  parse: ({ code }: { code: number }) => code === 0,
});

test.runIf(process.platform === 'linux').for([
  [1, true],
  [50, false],
] as const)(
  'the host sends the output of %i queries directly: %s',
  async ([count, isDirect], { onTestFinished }) => {
    const connection = new LocalConnection('a');
    onTestFinished(() => connection.close());
    const sessions = new Sessions({ connect: async () => connection, becomeOf: () => undefined }, () => {});
    const facts = Array.from({ length: count }, (_, index) => writesDirectly(String(index)));
    const answers = await sessions.of('a', undefined).ask(facts);
    expect([...answers.values()]).toMatchObject(facts.map(() => ({ value: isDirect })));
  },
);

test.runIf(process.platform === 'linux')(
  'overlapping queries run beside each other and all others but the first',
  async ({ onTestFinished }) => {
    const { folder } = await here();
    const connection = new LocalConnection('a');
    onTestFinished(() => connection.close());
    const sessions = new Sessions({ connect: async () => connection, becomeOf: () => undefined }, () => {});
    const query = (key: string, script: string, overlaps?: true) => ({
      key,
      sh: raw(`cd '${folder}' && timeout 5 sh -c '${script}'`),
      parse: ({ stdout }: { stdout: string }) => stdout,
      overlaps,
    });
    // In a pipeline with other queries, its parent would not be the session's shell.
    const printIfAlone = 'read -r _ _ _ parent _ < /proc/self/stat; [ $parent = $$ ] && echo alone';
    // A FIFO opens only when it has both a reader and a writer.
    const answers = await sessions
      .of('a', undefined)
      .ask([
        { ...query('lock', ''), sh: raw(`cd '${folder}' && mkfifo one two; ${printIfAlone}`) },
        query('nodes', 'cat one', true),
        query('file', 'echo through both > two'),
        query('tokens', 'cat two > one', true),
      ]);
    expect(answers.get('lock')).toMatchObject({ value: 'alone\n' });
    expect(answers.get('nodes')).toMatchObject({ value: 'through both\n' });
  },
);

test('a fact of the API that is asked again reads its part on the host again', async ({ onTestFinished }) => {
  const connection = new LocalConnection('a');
  onTestFinished(() => connection.close());
  const sessions = new Sessions({ connect: async () => connection, becomeOf: () => undefined }, () => {});
  const session = sessions.of('a', undefined);
  let readings = 0;
  const fact: ApiFact<number> = {
    key: 'whole',
    volatile: undefined,
    read: (_api, onHost) => onHost({ key: 'part', sh: raw('true'), parse: () => ++readings }),
    unavailable: () => 0,
  };
  await session.ask([fact]);
  expect((await session.ask([fact])).get(fact.key)).toEqual({ value: 1 });
  session.facts.forget([fact.key]);
  expect((await session.ask([fact])).get(fact.key)).toEqual({ value: 2 });
});
