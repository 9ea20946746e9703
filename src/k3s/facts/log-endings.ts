import { raw } from '../../core/shell.ts';

/** How a k3s without `shutdownRequestLogged` ends. It outlives the other parts that log this, such as its registry. */
const componentExited =
  ' level=error msg="(kubelet|kube-proxy|apiserver|scheduler|(cloud-)?controller-manager|containerd|cri-dockerd|flannel) exited: ';

/**
 * Matches the log lines in which k3s gives a reason for exiting. A fatal error is the last line of a process; after a request to
 * shut down hundreds of lines may follow, and after a panic its stack. klog writes fatal errors of the Kubernetes components with
 * `F` and the date.
 * @see https://github.com/k3s-io/k3s/blob/main/pkg/signals/signals.go
 */
const ending = `( level=(fatal|panic) |Shutdown request received: |${componentExited}|(^|]: )(panic: |fatal error: |F[0-9]{4} ))`;

/** Matches systemd's log lines for a process that was killed or could not be executed. */
const killedOrNotStarted = '(Failed at step|Failed to (load|execute|run)|OOM killer|code=(killed|dumped))';

/** How many lines of a log are searched: k3s writes several hundred at each start and shutdown. */
export const searchedLines = 3000;

/**
 * Reduces the journal of a unit (`-o short`) to one line per start, oldest first: `!` and the exit reason that k3s logged, or
 * else its last line. Only the first reason counts, as the others follow from it. The first output line covers the entries before
 * the first start.
 */
export const endingsOfStarts = raw(`{ cat; echo ' systemd[1]: Starting '; } | sed -nE '
/ systemd\\[1]: Starting /{
x
s/^(!?)[^[]*\\[[0-9]+]: /\\1/
s/^/Start=/p
s/.*//
x
b
}
/ systemd\\[1]: /{
/${killedOrNotStarted}/!b
}
/${ending}/{
x
/^!/{
x
b
}
x
s/^/!/
h
b
}
x
/^!/{
x
b
}
x
h'`);

/**
 * Reduces a k3s log file to its starts and its exit reasons (prefixed with `!`). Each reason has a timestamp or follows a line
 * with one.
 */
export const endingsInFile = raw(
  `sed -nE '/^time=/h;/ msg="Starting k3s /p;/${ending}/{/^time=/!{x;p;x;};s/^/!/p;}' | sed 's/^/Start=/'`,
);

/** The message in a line of logrus, `time="…" level=info msg="Waiting for …"`, without prefixes such as `Error: `. */
export function messageOf(line: string): string {
  const quoted = /msg="((?:[^"\\]|\\.)*)"/.exec(line)?.[1];
  const message = quoted === undefined ? (/ msg=(\S+)/.exec(line)?.[1] ?? line) : unquoted(quoted);
  const requested = /^Shutdown request received: "(.*)"$/s.exec(message)?.[1];
  const reason = (requested === undefined ? message : unquoted(requested)).replace(/^Error: /, '').trim();
  // This message gives its reason after a list of files, all of which the advice must name.
  if (reason.includes(' newer than datastore')) return reason;
  return reason.length > longestMessage ? `${reason.slice(0, longestMessage)}…` : reason;
}

const longestMessage = 300;

/** Undoes Go's `%q` escapes. Newlines become spaces. */
function unquoted(text: string): string {
  return text.replaceAll(/\\(.)/g, (_escape, letter: string) => (/[nrt]/.test(letter) ? ' ' : letter));
}
