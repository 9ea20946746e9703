import { quote } from '../../core/shell.ts';

/** The command line that downloads everything that an inventory needs. */
export function pullCommand(inventories: readonly string[], airgapDir: string): string {
  return `fleet airgap pull -i ${inventories.map(quote).join(' -i ')} --out ${quote(airgapDir)}`;
}
