import { type ShellScript, sh } from '../../core/shell.ts';
import { scaled } from '../../core/timeout-factor.ts';

/**
 * Downloads a URL on a host, with curl or wget. The program replaces the shell, so the script belongs in a subshell. Debian's
 * BusyBox has no `wget -T`, and crashes on it.
 * @param path a word of the shell
 */
export function downloadCommand(url: string, path: ShellScript, retries: number): ShellScript {
  return sh`if command -v curl > /dev/null; then
  exec curl -fsSL --retry ${retries} --connect-timeout ${scaled(15)} --speed-limit 1 --speed-time ${scaled(60)} -o ${path} ${url}
fi
case $(wget --help 2>&1) in *' -T'*) exec wget -q -T ${scaled(60)} -O ${path} ${url} ;; esac
exec wget -q -O ${path} ${url}`;
}

/** Succeeds on a host that has a program for `downloadCommand`, and no proxy in its environment. */
export const canDownloadScript: ShellScript = sh`{ command -v curl || command -v wget; } > /dev/null && [ -z "\${https_proxy-}\${HTTPS_PROXY-}\${http_proxy-}\${HTTP_PROXY-}\${all_proxy-}\${ALL_PROXY-}" ]`;

/**
 * Downloads into the `$part` of `receiveScript`, until the connection closes its stdin. `ulimit` counts blocks of 512 bytes, and keeps an
 * endless response from filling the disk.
 */
export function downloadScript(url: string): ShellScript {
  return sh`exec 7<&0
( trap '' XFSZ; ulimit -f $((want / 512 + 1)); ${downloadCommand(url, sh`"$part"`, 0)} ) > /dev/null & download=$!
( read -r _ <&7; kill "$download" ) > /dev/null 2>&1 & watch=$!
wait "$download" 2> /dev/null; over=$?
kill "$watch" 2> /dev/null
[ "$over" = 0 ]`;
}
