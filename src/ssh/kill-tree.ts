import { type ShellScript, sh } from '../core/shell.ts';

/**
 * A script that kills a process and its descendants. All are stopped first, so that none forks between the search and the kill. The
 * process itself gets KILL at once, so that a shell does not begin its next script; its descendants get TERM and, after `graceTicks`
 * tenths of a second, KILL. Needs /proc but no ps. Daemons, which have another parent, are not killed.
 * sudo and su stop themselves when their child is stopped. They get CONT until the child is gone; otherwise they and their sshd
 * sessions would stay on the host.
 * macOS, which occurs only with `ansible_connection: local`, has no /proc: there the process group is killed.
 */
export function killTreeScript(pid: number | ShellScript, graceTicks = 20): ShellScript {
  return sh`
root=${pid}; grace=${graceTicks}; me=$$
kill -STOP "$root" 2>/dev/null || exit 0
if ! [ -e "/proc/$me" ]; then
  group=$(ps -o pgid= -p "$root"); group=\${group##* }
  kill -KILL "$root"; kill -TERM "-$group"
  ticks=0
  while kill -0 "-$group" && [ "$ticks" -lt "$grace" ]; do sleep 0.1; ticks=$((ticks + 1)); done
  kill -KILL "-$group"
  exit 0
fi 2>/dev/null
IFS= read -r line <"/proc/$root/stat"
rest=\${line##*) }; rest=\${rest#* }; above=\${rest%% *}
tree=" $root "; order=
while :; do
  found=
  for stat in /proc/[0-9]*/stat; do
    IFS= read -r line <"$stat" || continue
    pid=\${line%% *}
    rest=\${line##*) }
    rest=\${rest#* }; parent=\${rest%% *}
    [ "$pid" = "$me" ] && continue
    case $tree in *" $pid "*) continue ;; esac
    case $tree in *" $parent "*) kill -STOP "$pid" 2>/dev/null; tree="$tree$pid "; order="$order $pid"; found=1 ;; esac
  done 2>/dev/null
  [ -n "$found" ] || break
done
kill -KILL "$root" 2>/dev/null
ticks=0
tick() { sleep 0.1 2>/dev/null || sleep 1; ticks=$((ticks + 1)); }
while [ -e "/proc/$root" ] && [ "$ticks" -lt "$grace" ]; do kill -CONT "$above" 2>/dev/null; tick; done
[ -n "$order" ] || exit 0
kill -TERM $order 2>/dev/null
kill -CONT $order 2>/dev/null
alive() {
  for pid in $order; do
    IFS= read -r line <"/proc/$pid/stat" || continue
    case \${line##*) } in Z*) ;; *) return 0 ;; esac
  done 2>/dev/null
  return 1
}
ticks=0
while alive && [ "$ticks" -lt "$grace" ]; do tick; done
kill -KILL $order 2>/dev/null
exit 0`;
}
