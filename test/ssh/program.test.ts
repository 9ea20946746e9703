import { PassThrough } from 'node:stream';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { Secret } from '../../src/core/secrets/secret.ts';
import type { ChannelEnd, ChannelOpener } from '../../src/ssh/channel.ts';
import type { Become } from '../../src/ssh/connection.ts';
import { startProgram } from '../../src/ssh/program.ts';

beforeEach(() => vi.useFakeTimers());
afterEach(() => vi.useRealTimers());

/** A host whose login shell prints `text` and then ends, or hangs without `end`. `heard` resolves when the text has been read. */
function hostThatSays(
  text: string,
  end?: ChannelEnd,
): ChannelOpener & { readonly heard: Promise<void>; readonly stdin: PassThrough } {
  const stdin = new PassThrough();
  let feed: () => void = () => {};
  const heard = new Promise<void>((resolve) => {
    feed = resolve;
  });
  return {
    heard,
    stdin,
    host: 'agent1',
    loginUser: 'debian',
    open: async () => {
      const stderr = new PassThrough();
      stderr.end(text);
      let close: (end: ChannelEnd) => void = () => {};
      const ended = new Promise<ChannelEnd>((resolve) => {
        close = resolve;
      });
      stderr.once('end', () => {
        if (end !== undefined) close(end);
        feed();
      });
      return {
        stdin,
        stdout: new PassThrough(),
        stderr,
        ended,
        close: () => close({}),
      };
    },
  } as ReturnType<typeof hostThatSays>;
}

const sudo: Become = { method: 'sudo', user: 'root' };

test.each([
  [
    'never gets to it',
    'Checking quota',
    undefined,
    'LOGIN_HANGS',
    'sudo, did not run the command within 60 s; output: Checking quota',
  ],
  [
    'is nologin',
    'This account is currently not available.\n',
    { code: 1 },
    'SHELL_UNUSABLE',
    'did not start a POSIX shell',
  ],
  [
    'is false',
    '',
    { code: 1 },
    'SHELL_UNUSABLE',
    'did not start a POSIX shell: the session ended with status 1',
  ],
  [
    'lets sudo refuse',
    'sudo: unknown user\n',
    { code: 1 },
    'BECOME_FAILED',
    'could not become root with sudo',
  ],
])('a login shell that %s is not reported as a refusal of sudo', async (_, says, end, code, message) => {
  const host = hostThatSays(says, end as ChannelEnd | undefined);
  const program = await startProgram(host, {
    become: sudo,
    body: 'exec sh',
    onStdout: () => {},
    onStderr: () => {},
  });
  const failed = expect(program.started).rejects.toMatchObject({
    code,
    message: expect.stringContaining(message),
  });
  await host.heard;
  await vi.advanceTimersByTimeAsync(60_001);
  await failed;
});

test('the last letter of a hanging login is reported, also if a frame could begin with it', async () => {
  // The first digit of the nonce is random: of 200 logins some have this one.
  for (let login = 0; login < 200; login += 1) {
    const host = hostThatSays('Checking quota');
    const program = await startProgram(host, {
      become: sudo,
      body: 'exec sh',
      onStdout: () => {},
      onStderr: () => {},
    });
    await host.heard;
    await vi.advanceTimersByTimeAsync(60_001);
    await expect(program.started).rejects.toThrow(/Checking quota$/);
  }
});

test.each(['LDAP Password: ', 'Kennung für Verzeichnis: ', 'Senha do domínio: '])(
  'sudo gets the password also if a PAM module asks with its own prompt: %s',
  async (prompt) => {
    const host = hostThatSays(prompt);
    await startProgram(host, {
      become: { ...sudo, password: new Secret('open-sesame') },
      body: 'exec sh',
      onStdout: () => {},
      onStderr: () => {},
    });
    await host.heard;
    await vi.advanceTimersByTimeAsync(2000);
    expect(String(host.stdin.read())).toBe('open-sesame\n');
  },
);

test.each(['stdout', 'stderr'] as const)(
  '%s loses no byte that arrives with the hello and looks like a frame',
  async (name) => {
    const streams = { stdin: new PassThrough(), stdout: new PassThrough(), stderr: new PassThrough() };
    let nonce = '';
    let output = '';
    const open = async (command: string) => {
      nonce = /\w{16} \w{16}/.exec(command)?.[0].replace(' ', '') ?? '';
      return { ...streams, ended: new Promise<ChannelEnd>(() => {}), close: () => {} };
    };
    const collect = (bytes: Buffer) => {
      output += bytes;
    };
    await startProgram(
      { ...hostThatSays(''), open },
      { become: undefined, body: 'exec sh', onStdout: collect, onStderr: collect },
    );
    for (const chunk of [`${nonce} hello 7\n<${nonce[0]}`, '>'])
      streams[name].emit('data', Buffer.from(chunk));
    expect(output).toBe(`<${nonce[0]}>`);
  },
);
