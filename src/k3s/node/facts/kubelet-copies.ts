import { sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';

/**
 * The copies of a kubelet configuration that k3s keeps in its own folder and reads again at every start, even if no `kubelet-arg`
 * names the original any more. Releases from 1.32 on do that.
 * @param firstLine of the original
 */
export function kubeletCopies(dataFolder: string, firstLine: string): Fact<readonly string[]> {
  return {
    key: `k3s:kubelet-copies:${dataFolder}`,
    sh: sh`for copy in ${dataFolder}/agent/etc/kubelet.conf.d/10-cli-config.conf ${dataFolder}/agent/etc/kubelet.conf.d/20-cli-config-dir/*; do
  if [ -f "$copy" ] && read -r line < "$copy" && [ "$line" = ${firstLine} ]; then echo "$copy"; fi
done; true`,
    parse: ({ stdout }) => stdout.split('\n').filter((line) => line !== ''),
    // A start of k3s makes them.
    volatile: true,
  };
}
