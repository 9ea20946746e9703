import { PassThrough } from 'node:stream';
import { quote } from '../core/shell.ts';
import { suCommand } from './become-command.ts';
import type { Channel, ChannelOpener } from './channel.ts';
import type { Become } from './connection.ts';
import { connectionLost, noShell } from './errors.ts';
import { newNonce } from './frames.ts';
import { PasswordPrompt } from './password-prompt.ts';

/**
 * doas and su read the password only from a terminal, and a terminal changes bytes and merges both outputs. So the program's streams go
 * through FIFOs to a second channel without a terminal. doas closes all descriptors above 2 and asks nothing unless one of the three is
 * a terminal, so its stderr stays there, with output processing off; su reads the password from stdin, and all three are moved after that.
 */
export async function openThroughTerminal(
  opener: ChannelOpener,
  become: Become,
  script: string,
): Promise<Channel> {
  const nonce = newNonce();
  const hasSeparateStderr = become.method === 'su';
  const carrier = [
    'umask 077; d=$(mktemp -d /tmp/fleet.XXXXXXXX) || exit 1;',
    `trap 'rm -rf "$d"' EXIT; trap 'exit 1' HUP INT TERM; mkfifo "$d/i" "$d/o" "$d/e" || exit 1;`,
    `printf "%s%s dir %s\\n" ${nonce.slice(0, 16)} ${nonce.slice(16)} "$d"; cat "$d/o" &`,
    hasSeparateStderr ? 'cat "$d/e" >&2 &' : '',
    'cat >"$d/i"; wait',
  ].join(' ');
  const streams = await opener.open(`exec sh -c ${quote(carrier)}`);
  const dir = await carrierDirectory(opener, streams, nonce);

  const [i, o, e] = ['i', 'o', 'e'].map((name) => quote(`${dir}/${name}`));
  const command = hasSeparateStderr
    ? `${suCommand(become, script, '<&3 >&4 2>&5 3<&- 4>&- 5>&-')} 3<${i} 4>${o} 5>${e}`
    : `stty -opost; exec doas -u ${quote(become.user)} sh -c ${quote(script)} <${i} >${o}`;
  const terminal = await opener.open(`exec sh -c ${quote(command)}`, { pty: true });

  const stderr = new PassThrough();
  let prompts = 0;
  const prompt = new PasswordPrompt(() => {
    prompts += 1;
    // A second prompt is not for this password: PAM may want a new one, for example. Ctrl-C ends the program.
    terminal.stdin.write(prompts === 1 ? `${become.password?.reveal() ?? ''}\n` : '\x03');
  });
  // No prompt is answered after the program's first output, because that output may look like a prompt.
  let running = false;
  const stopAnswering = () => {
    running = true;
    prompt.stop();
  };
  streams.stdout.once('data', stopAnswering);
  terminal.stdin.on('error', () => {});
  terminal.stderr.resume();
  terminal.stdout.on('data', (bytes: Buffer) => {
    // Before the program runs, this explains a refusal; afterwards it is the stderr of the program that doas runs.
    stderr.write(bytes);
    if (!running) prompt.feed(bytes);
  });
  streams.stderr.on('data', (bytes: Buffer) => stderr.write(bytes));

  const ended = terminal.ended.then(async (end) => {
    stopAnswering();
    streams.stdin.end();
    const streamsEnd = await streams.ended;
    stderr.end();
    await new Promise((resolve) => stderr.once('end', resolve));
    return streamsEnd.lost === undefined ? end : streamsEnd;
  });
  return {
    stdin: streams.stdin,
    stdout: streams.stdout,
    stderr,
    ended,
    close: () => {
      terminal.close();
      streams.close();
    },
  };
}

function carrierDirectory(opener: ChannelOpener, streams: Channel, nonce: string): Promise<string> {
  return new Promise((resolve, reject) => {
    let output = '';
    const listen = (bytes: Buffer) => {
      output += bytes.toString('utf8');
      const found = new RegExp(`${nonce} dir ([^\\n]*)\\n`).exec(output)?.[1];
      if (found === undefined) return;
      streams.stdout.off('data', listen);
      streams.stderr.off('data', onStderr);
      // The stream must keep its data until the program's own listener is added.
      streams.stdout.pause();
      resolve(found);
    };
    streams.stdout.on('data', listen);
    const stderrChunks: Buffer[] = [];
    const onStderr = (bytes: Buffer) => stderrChunks.push(bytes);
    streams.stderr.on('data', onStderr);
    streams.ended.then((end) => {
      reject(
        end.lost === undefined
          ? noShell(opener, end, Buffer.concat(stderrChunks).toString('utf8'))
          : connectionLost(opener.host, end.lost),
      );
    });
  });
}
