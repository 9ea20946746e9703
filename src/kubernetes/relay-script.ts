import { type ShellScript, sh } from '../core/shell.ts';

/** k3s writes it at each start of a server, or links it to the file of `write-kubeconfig`. */
export const adminKubeconfig = '/etc/rancher/k3s/k3s.yaml';

/**
 * Copies in both directions until one ends. bash before 4.3 has no `wait -n`, and ends when the API closes the connection. A command in
 * the background would read /dev/null, so stdin is passed as descriptor 4.
 */
const copyByBash = sh`exec 3<> "/dev/tcp/$1/$2" 4<&0 || exit
trap 'kill $up $down 2> /dev/null' EXIT
cat <&4 >&3 & up=$!
cat <&3 & down=$!
wait -n 2> /dev/null || wait "$down"`;

/** To `$host` and `$port`. The process keeps its id. */
export const becomeConnection = sh`if command -v bash > /dev/null; then BASH_ENV='' exec bash --norc -c ${copyByBash.text} fleet-relay "$host" "$port"; fi
if command -v nc > /dev/null; then exec nc "$host" "$port"; fi
echo 'the host needs bash or nc' >&2
exit 1`;

/**
 * Connects an SSH channel to the API, without TCP forwarding in sshd. It prints the kubeconfig and the files that it names, each as
 * `PATH NUL CONTENT NUL`, and another NUL. Then it reads the line `HOST PORT`, and becomes the connection.
 */
export function relayScript(kubeconfig: string): ShellScript {
  return sh`kubeconfig=${kubeconfig}
[ -e "$kubeconfig" ] || exit ${noKubeconfig}
send_file() { printf '%s\\0' "$1"; cat -- "$1" || exit 1; printf '\\0'; }
send_file "$kubeconfig"
while read -r key file; do
  case $key in certificate-authority: | client-certificate: | client-key:) send_file "$file" ;; esac
done < "$kubeconfig"
printf '\\0'
read -r host port || exit 0
${becomeConnection}`;
}

/** The exit status of the relay on a node that has no kubeconfig. EX_NOINPUT in sysexits.h. */
export const noKubeconfig = 66;

/** The files that the relay has printed, by path; `undefined` until all have arrived. */
export function filesIn(printed: string): ReadonlyMap<string, string> | undefined {
  const parts = printed.split('\0').slice(0, -1);
  const files = new Map<string, string>();
  for (let index = 0; index < parts.length; index += 2) {
    if (parts[index] === '') return files;
    files.set(parts[index] as string, parts[index + 1] ?? '');
  }
  return undefined;
}
