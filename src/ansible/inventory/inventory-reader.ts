import { FleetError, usageError } from '../../core/errors.ts';
import { explainedError } from '../../core/look-alikes.ts';
import type { SourceText } from '../../core/source-text.ts';
import { decodeText, NotText, tidyText } from '../../core/user-text.ts';
import { UnsafeText, type WrittenValue } from '../../engine/written-value.ts';
import { readYamlDocument } from '../jinja/yaml-document.ts';
import type { YamlEntry, YamlNode } from '../jinja/yaml-node.ts';
import { inventoryNotText, nameWithLookAlike, sopsFailed } from './error-codes.ts';
import type { Findings } from './findings.ts';
import type { InventoryFiles } from './inventory-files.ts';
import { isVaultText, type Vault } from './vault.ts';
import { VaultText } from './vault-text.ts';

/** Reads plain and encrypted files. On error, methods add it to the findings and return `undefined`. */
export class InventoryReader {
  constructor(
    readonly files: InventoryFiles,
    readonly vault: Vault,
    readonly findings: Findings,
  ) {}

  /** The text of a file, decrypted if ansible-vault encrypted the whole file. */
  text(path: string): Promise<{ readonly text: string; readonly encrypted: boolean } | undefined> {
    const read = this.files.read(path).then((bytes) => {
      const text = textOf(bytes, path);
      const encrypted = isVaultText(text);
      const plain = encrypted ? tidyText(this.vault.decrypt(text, { file: path, line: 1 }).reveal()) : text;
      return { text: plain, encrypted };
    });
    return this.findings.gatherFrom(read);
  }

  /** The output of `sops --decrypt` for a file. */
  async sops(path: string): Promise<string | undefined> {
    try {
      return await this.files.run('sops', ['--decrypt', '--output-type', 'yaml', path], 'the decryption');
    } catch (error) {
      if (!(error instanceof FleetError)) throw error;
      return this.findings.error({ ...sopsFailed({ path, reason: error.message }), where: { file: path } });
    }
  }

  /** The value of a YAML text with Ansible's tags. */
  yaml(source: SourceText): YamlNode | undefined {
    const { root, errors, warnings } = readYamlDocument(source, {
      orJson: true,
      tagged: (tag, text, where) => {
        if (tag === '!unsafe') return new UnsafeText(text);
        const isVault = /^!vault(?:-encrypted)?$/.test(tag) && isVaultText(text.trimStart());
        return isVault ? new VaultText(text, this.vault, where) : undefined;
      },
    });
    for (const error of errors) this.findings.error(error);
    for (const warning of warnings) this.findings.warn(warning);
    return root;
  }

  /** Runs `read`, and explains errors in lines that contain a look-alike of a syntax character. */
  explaining<T>(source: SourceText, read: () => T): T {
    const before = this.findings.errors.length;
    const result = read();
    const lines = new Set<number>();
    for (const error of this.findings.errors.splice(before)) {
      const namesCharacter = nameWithLookAlike.detailsOf(error) !== undefined;
      const explained = namesCharacter ? error : explainedError(error, source);
      const line = explained.where?.line ?? 0;
      if (explained !== error && lines.has(line)) continue;
      if (explained !== error) lines.add(line);
      this.findings.errors.push(explained);
    }
    return result;
  }
}

function textOf(bytes: Uint8Array, path: string): string {
  try {
    return decodeText(bytes);
  } catch (error) {
    if (!(error instanceof NotText)) throw error;
    throw usageError({ ...inventoryNotText({ path, notText: error }), where: { file: path } });
  }
}

/** A variable's value, with the source position of its name. */
export function writtenValue({ keyNode, node }: YamlEntry): WrittenValue {
  const { value, isWholeFloat } = node;
  const written = { value, source: keyNode.source, offset: keyNode.offset };
  return isWholeFloat ? { ...written, isWholeFloat } : written;
}
