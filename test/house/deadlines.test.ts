import { readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { describe, expect, it } from 'vitest';

const source = resolve(import.meta.dirname, '../../src');
const files = readdirSync(source, { recursive: true, encoding: 'utf8' }).filter((name) =>
  name.endsWith('.ts'),
);

/** A number of seconds that is written into a command: `timeout 5`, `--request-timeout=10s`, `curl --max-time 20`, `wget -T 60`. */
const fixedInScript =
  /\btimeout \d+ (?:[a-z"$])|-timeout[= ]\d+s?\b(?![m.])|--(?:max|speed)-time \d|\b(?:wget|nc|ping)\b[^|;]* -[TwW] \d/;
const startsTimer =
  /\b(?:setTimeout|startDeadline)\(|AbortSignal\.timeout\(|\btimeout: (?:\d+_|[A-Z]{2}|\w+Ms\b)/;

/** Files with timers that need no factor, and why. */
const unscaledTimers: Readonly<Record<string, string>> = {
  'core/deadline.ts': 'scaled by the caller',
  'core/readable.ts': 'a pipe that nobody writes to',
  'core/retry.ts': 'a pause',
  'engine/transfer/upload-pace.ts': 'a pause',
  'kubernetes/watch.ts': 'an idle watch is kept',
  'queue/job-processes.ts': 'an idle process is kept',
  'ssh/openssh-connection.ts': 'scaled in the target',
  'ssh/password-prompt.ts': 'a pause',
  'ssh/ssh2-login.ts': 'scaled in the target',
  'k3s/operation/query-hosts.ts': 'scaled by the caller',
  'ui/grouped-lines.ts': 'a delay of output',
  'ui/wait-reasons.ts': 'a delay of output',
  'ui/clusters-page/dom.ts': 'runs in the browser',
  'ui/clusters-page/controls.ts': 'runs in the browser',
};

/** Commands in these files are advice or examples for users. */
const isText = /^cli\/(catalogue\/|flags|settings|parse)|preflight\/moved-findings/;

const read = (file: string): string => readFileSync(join(source, file), 'utf8');

describe('FLEET_TIMEOUT_FACTOR reaches', () => {
  it('every deadline in a shell script', () => {
    const fixed = files
      .filter((file) => !isText.test(file))
      .flatMap((file) =>
        read(file)
          .split('\n')
          .flatMap((line, index) => (fixedInScript.test(line) ? [`${file}:${index + 1}`] : [])),
      );
    expect(fixed).toEqual([]);
  });

  it('every file that starts a timer', () => {
    const fixed = files.filter(
      (file) => !(file in unscaledTimers) && startsTimer.test(read(file)) && !/\bscaled\(/.test(read(file)),
    );
    expect(fixed).toEqual([]);
  });
});
