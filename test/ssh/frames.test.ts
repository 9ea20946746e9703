import { execFileSync, spawnSync } from 'node:child_process';
import { describe, expect, test } from 'vitest';
import { type AskedOfMany, raw } from '../../src/core/shell.ts';
import { BatchReader } from '../../src/ssh/batch-reader.ts';
import type { Answer } from '../../src/ssh/connection.ts';
import { batchScript, FrameSplitter, forStdin, newNonce } from '../../src/ssh/frames.ts';
import { oneLine } from '../../src/ssh/run-script.ts';
import { fc } from '../core/fast-check.ts';
import { hasProgram } from '../fleet/programs.ts';

const NONCE = '8d1f3ba0c65e2749fe07b1d94c83a65a';

/** Output that resembles a frame. It may contain parts of the nonce, but not all of it. */
const hostileText = fc
  .array(
    fc.oneof(
      fc.string(),
      fc.constantFrom(
        '\n',
        NONCE.slice(0, 31),
        NONCE.slice(1),
        NONCE.slice(0, 16),
        ' 0 0\n',
        ' start\n',
        '\0',
        'é',
      ),
    ),
  )
  .map((parts) => parts.join(''))
  .filter((text) => !text.includes(NONCE));

function chop(bytes: Buffer, cuts: readonly number[]): Buffer[] {
  const chunks: Buffer[] = [];
  let at = 0;
  for (const cut of cuts) {
    if (at >= bytes.length) break;
    chunks.push(bytes.subarray(at, at + cut));
    at += cut;
  }
  if (at < bytes.length) chunks.push(bytes.subarray(at));
  return chunks;
}

const cuts = fc.array(fc.integer({ min: 1, max: 50 }), { maxLength: 200 });

describe('FrameSplitter', () => {
  test('gives back every byte between frames and every frame, however the stream is cut', () => {
    fc.assert(
      fc.property(fc.array(hostileText, { minLength: 1, maxLength: 5 }), cuts, (texts, sizes) => {
        // Leaves out texts whose end and the following nonce form another nonce.
        const stream = Buffer.from(texts.map((text, index) => `${text}${NONCE} ${index} 7\n`).join(''));
        fc.pre(stream.toString('latin1').split(NONCE).length === texts.length + 1);
        const observed: string[] = [];
        let data: Buffer[] = [];
        const splitter = new FrameSplitter(NONCE, {
          data: (bytes) => data.push(Buffer.from(bytes)),
          frame: (words) => {
            observed.push(`${Buffer.concat(data).toString('utf8')}|${words.join(' ')}`);
            data = [];
          },
        });
        for (const chunk of chop(stream, sizes)) splitter.push(chunk);
        const expected = stream
          .toString('utf8')
          .split(NONCE)
          .map((part, index) => (index === 0 ? part : part.slice(part.indexOf('\n') + 1)))
          .slice(0, -1)
          .map((text, index) => `${text}|${index} 7`);
        expect(observed).toEqual(expected);
      }),
    );
  });

  test('does not wait for the end of a line that is too long to be a frame', () => {
    const data: string[] = [];
    const splitter = new FrameSplitter(NONCE, {
      data: (bytes) => data.push(bytes.toString()),
      frame: () => {},
    });
    splitter.push(Buffer.from(`${NONCE}${'x'.repeat(100)}`));
    expect(data.join('')).toBe(`${NONCE}${'x'.repeat(100)}`);
  });
});

describe('BatchReader', () => {
  test('builds the answers from interleaved streams that are cut anywhere', () => {
    const item = fc.record({
      stdout: hostileText,
      stderr: hostileText,
      code: fc.integer({ min: 0, max: 255 }),
    });
    fc.assert(
      fc.property(
        fc.array(item, { minLength: 1, maxLength: 5 }),
        cuts,
        cuts,
        fc.array(fc.boolean()),
        (items, a, b, order) => {
          const out = Buffer.from(
            `noise${NONCE} start\n${items.map((one, i) => `${one.stdout}${NONCE} ${i} ${one.code}\n`).join('')}`,
          );
          const err = Buffer.from(
            `banner${NONCE} start\n${items.map((one, i) => `${one.stderr}${NONCE} ${i}\n`).join('')}`,
          );
          fc.pre(out.toString('latin1').split(NONCE).length === items.length + 2);
          fc.pre(err.toString('latin1').split(NONCE).length === items.length + 2);
          const answers: (Answer | undefined)[] = [];
          const reader = new BatchReader({
            nonce: NONCE,
            items: items.map(() => ({})),
            limitBytes: 1e6,
            onAnswer: (index, answer) => {
              expect(index).toBe(answers.length);
              answers.push(answer);
            },
            onOverflow: () => expect.unreachable(),
          });
          const outs = chop(out, a);
          const errs = chop(err, b);
          for (const first of order) {
            const chunk = first ? outs.shift() : errs.shift();
            if (chunk !== undefined) first ? reader.stdout(chunk) : reader.stderr(chunk);
          }
          for (const chunk of outs) reader.stdout(chunk);
          for (const chunk of errs) reader.stderr(chunk);
          expect(reader.complete).toBe(true);
          expect(answers).toEqual(items);
        },
      ),
    );
  });

  test('reports an item over the limit once and collects no more', () => {
    const over: number[] = [];
    const reader = new BatchReader({
      nonce: NONCE,
      items: [{}, {}],
      limitBytes: 10,
      onAnswer: () => expect.unreachable(),
      onOverflow: (index) => over.push(index),
    });
    reader.stdout(Buffer.from(`${NONCE} start\n12345678901`));
    reader.stdout(Buffer.from(`more${NONCE} 0 0\n`));
    reader.stderr(Buffer.from(`${NONCE} start\n${NONCE} 0\n`));
    expect(over).toEqual([0]);
  });
});

const SHELLS = [['dash'], ['bash', '--posix'], ['busybox', 'ash']].filter(([tool = '']) => hasProgram(tool));

interface Scripted {
  readonly script: string;
  readonly mustSucceed?: boolean;
  readonly ofMany?: AskedOfMany;
  readonly overlaps?: true;
}

function runBatchIn(shell: readonly string[], gathered: boolean, scripts: readonly Scripted[]) {
  const nonce = newNonce();
  const answers: (Answer | undefined)[] = [];
  const reader = new BatchReader({
    nonce,
    items: scripts.map(() => ({})),
    limitBytes: 1e8,
    onAnswer: (_index, answer) => answers.push(answer),
    onOverflow: () => expect.unreachable(),
  });
  const input = batchScript(
    nonce,
    scripts.map((one) => ({
      script: raw(one.script),
      ...(one.mustSucceed === true ? { mustSucceed: true } : {}),
      ofMany: one.ofMany,
      overlaps: one.overlaps,
    })),
    gathered,
  );
  const [file, ...args] = shell as [string, ...string[]];
  // The shell must read the line after the batch; an item that reads it has the wrong stdin.
  const behind = '# not for you\n'.repeat(20_000);
  const done = spawnSync(file, args, { input: `${input}${behind}`, maxBuffer: 1e9, timeout: 20_000 });
  reader.stdout(done.stdout);
  reader.stderr(done.stderr);
  return { answers, complete: reader.complete };
}

describe.each(
  SHELLS.flatMap((shell) => [
    { shell, name: shell.join(' '), gathered: false },
    { shell, name: `${shell.join(' ')}, gathered`, gathered: true },
  ]),
)('a batch under $name', ({ shell, gathered }) => {
  const runBatch = (scripts: readonly Scripted[]) => runBatchIn(shell, gathered, scripts);

  test.each([
    ['a syntax error', 'if then', /.*/],
    ['an unclosed quote', `echo "`, /.*/],
    ['an exit', 'echo out; exit 9; echo never', /^out\n$/],
    ['an exec', 'exec echo replaced', /^replaced\n$/],
    ['closed descriptors', 'exec 0<&- 1>&- 2>&-; :', /^$/],
    ['set -e', 'set -e; false; echo never', /^$/],
    [
      'a changed directory, function and option',
      'cd /; set -u; printf() { :; }; fleet_go=0; fleet_code=5; trap "echo bye" EXIT',
      /^bye\n$/,
    ],
    ['a killed subshell', 'sh -c "kill -9 \\$PPID"; echo maybe', /.*/],
    ['a brace and a parenthesis too many', '} )', /.*/],
    ['a comment at its end', 'echo a # the end', /^a\n$/],
    ['a here-document without a last newline', 'cat <<E\ndoc\nE', /^doc\n$/],
    ['a backslash at its end', 'echo b \\', /^b \\?\n$/],
    ['a script that prints all it knows', 'set; echo; export', /[\s\S]*/],
  ])('%s ends the item and nothing else', (_name, script, stdout) => {
    for (const overlaps of [undefined, true] as const) {
      const fine = 'echo fine; echo too >&2';
      const { answers, complete } = runBatch([fine, script, fine].map((one) => ({ script: one, overlaps })));
      expect(complete).toBe(true);
      expect(answers[1]?.stdout).toMatch(stdout);
      expect([answers[0], answers[2]]).toEqual(Array(2).fill({ stdout: 'fine\n', stderr: 'too\n', code: 0 }));
    }
  });

  test('overlapping items keep their places, also with more output than a pipe holds', () => {
    const codes = [0, 1, 2, 3, 4];
    const { answers } = runBatch(
      codes.map((code) => ({
        script: `cat; yes e${code} | head -n 50000 >&2; yes o${code} | head -n 50000; printf end; exit ${code}`,
        overlaps: code === 2 || code === 3 || undefined,
      })),
    );
    // Shortened, because a diff of so many lines takes minutes.
    const short = (text: string | undefined, line: string) =>
      text?.replace(line.repeat(50_000), 'all ').slice(0, 20);
    expect(
      answers.map((one, at) => [one?.code, short(one?.stdout, `o${at}\n`), short(one?.stderr, `e${at}\n`)]),
    ).toEqual(codes.map((code) => [code, 'all end', 'all ']));
  });

  test('answers are exact: no newline added, none lost, both streams, the status', () => {
    const { answers } = runBatch([
      { script: 'printf a; printf b >&2; exit 3' },
      { script: `printf 'l\\n\\n'` },
      { script: '' },
      { script: `printf '%s' "it's \\$x \\"q\\" \\\\"` },
      { script: 'cat' },
    ]);
    expect(answers).toEqual([
      { stdout: 'a', stderr: 'b', code: 3 },
      { stdout: 'l\n\n', stderr: '', code: 0 },
      { stdout: '', stderr: '', code: 0 },
      { stdout: `it's $x "q" \\`, stderr: '', code: 0 },
      { stdout: '', stderr: '', code: 0 },
    ]);
  });

  test('a failed mustSucceed keeps later ones from running, and only those', () => {
    const { answers } = runBatch([
      { script: 'true', mustSucceed: true },
      { script: 'false' },
      { script: 'exit 4', mustSucceed: true },
      { script: 'echo never', mustSucceed: true },
      { script: 'echo still' },
    ]);
    expect(answers.map((answer) => answer?.code)).toEqual([0, 1, 4, undefined, 0]);
    expect(answers[4]?.stdout).toBe('still\n');
  });

  test('a question about many subjects runs its preparation once, and is answered for each', () => {
    const about = (name: string): Scripted => ({
      script: 'echo never alone',
      ofMany: {
        about: name,
        before: raw('all="$*"; echo before >&2'),
        each: raw('printf "%s of %s" "$p" "$all"; echo "$p" >&2; [ "$p" != fails ]'),
      },
    });
    const other: Scripted = {
      script: 'echo alone',
      ofMany: { about: 'x', each: raw('echo never shared') },
    };
    const { answers, complete } = runBatch([
      { script: 'p=0; echo "<$all>"' },
      ...["it's $one", 'fails', '*'].map(about),
      other,
      { script: 'echo "<$p>"' },
    ]);
    expect(complete).toBe(true);
    const all = "it's $one fails *";
    expect(answers).toEqual([
      { stdout: '<>\n', stderr: '', code: 0 },
      { stdout: `it's $one of ${all}`, stderr: "before\nit's $one\n", code: 0 },
      { stdout: `fails of ${all}`, stderr: 'fails\n', code: 1 },
      { stdout: `* of ${all}`, stderr: '*\n', code: 0 },
      { stdout: 'alone\n', stderr: '', code: 0 },
      { stdout: '<>\n', stderr: '', code: 0 },
    ]);
  });

  test('a long item with quotes', () => {
    const content = `it's "a" $b \\c\n`.repeat(20_000);
    const { answers } = runBatch([{ script: `printf '%s' '${content.replaceAll("'", `'\\''`)}'` }]);
    expect(answers[0]?.stdout === content).toBe(true);
  });

  test('printf %b restores the text of oneLine byte for byte', () => {
    const text = `a\\nb\\\\c\n\t'q' "d" $x \`e\` %s %% \\0101 é\n  lead\\`;
    const [file, ...args] = shell as [string, ...string[]];
    const done = spawnSync(file, [...args, '-c', 'IFS= read -r s && printf %b "$s"; cat'], {
      input: `${oneLine(text)}\nrest`,
    });
    expect(done.stdout.toString()).toBe(`${text}rest`);
  });
});

test('a script with a NUL byte is refused, not truncated', () => {
  expect(() => batchScript(NONCE, [{ script: raw('a\0b') }])).toThrow(RangeError);
});

describe.each(['dash', 'bash --posix', 'busybox sh'])('a long script on the stdin of %s', (shell) => {
  const [program = '', ...options] = shell.split(' ');
  const printing = (bytes: Buffer) =>
    Buffer.concat([Buffer.from(`# ${'x'.repeat(10_000)}\nprintf %s '`), bytes, Buffer.from("'\n")]);
  const output = (script: Buffer) =>
    execFileSync(program, options, { input: Buffer.concat([forStdin(script), Buffer.from('echo next\n')]) });

  test.each([
    ['text of several bytes per character', Buffer.from('größer € $(id) \\n\n\n')],
    ['bytes that are not UTF-8', Buffer.from([0xe9, 0xff, 0x20])],
    ['the control bytes of bash', Buffer.from([0x01, 0x7f, 0x01])],
  ])('runs once and keeps %s, and the next script follows', (_what, bytes) => {
    expect(output(printing(bytes))).toEqual(Buffer.concat([bytes, Buffer.from('next\n')]));
  });

  test('runs without head', () => {
    const found = execFileSync('sh', ['-c', `command -v ${program}`], { encoding: 'utf8' }).trim();
    const input = forStdin(printing(Buffer.from('ran')));
    expect(String(execFileSync(found, options, { input, env: { PATH: '/nowhere' } }))).toBe('ran');
  });
});
