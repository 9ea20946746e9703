import type { FleetError } from '../../core/errors.ts';
import { explainedError } from '../../core/look-alikes.ts';
import { textOfFile } from '../../core/readable.ts';
import { SourceText } from '../../core/source-text.ts';
import { UnsafeText, type WrittenValue } from '../../engine/written-value.ts';
import { yamlLookAlike } from '../jinja/error-codes.ts';
import { readYamlDocument } from '../jinja/yaml-document.ts';
import type { YamlEntry, YamlNode } from '../jinja/yaml-node.ts';
import {
  decryptedFile,
  type Encryption,
  encryptionOf,
  encryptionOfYaml,
  lookAlikesIn,
  type PlainFile,
  refuseEncrypted,
} from './encrypted-file.ts';
import { nameWithLookAlike, varsNameWithLookAlike } from './error-codes.ts';
import type { Findings } from './findings.ts';
import { type InventoryFiles, inventoryFile } from './inventory-files.ts';
import { decryptSops } from './sops.ts';
import { isVaultText, type Vault } from './vault.ts';
import { VaultText } from './vault-text.ts';

/** Reads plain and encrypted files. On error, methods add it to the findings and return `undefined`. */
export class InventoryReader {
  constructor(
    readonly files: InventoryFiles,
    readonly vault: Vault,
    readonly findings: Findings,
  ) {}

  /** The text of an inventory, which ansible-vault may have encrypted, but not sops. */
  text(path: string): Promise<SourceText | undefined> {
    const read = this.#source(path).then((source) => {
      const encryption = encryptionOf(source);
      if (encryption === 'vault') return this.#decryptedVault(source).source;
      refuseEncrypted(source, encryption);
      return source;
    });
    return this.findings.gatherFrom(read);
  }

  /** A file of variables, which ansible-vault or sops may have encrypted. */
  variables(path: string): Promise<PlainFile | undefined> {
    const read = this.#source(path).then(async (source): Promise<PlainFile> => {
      const encryption = encryptionOfYaml(source);
      if (encryption === undefined) return { source };
      if (encryption === 'vault') return this.#decryptedVault(source);
      return decryptedFile(source, encryption, await decryptSops(source, encryption, this.files));
    });
    return this.findings.gatherFrom(read);
  }

  async #source(path: string): Promise<SourceText> {
    return new SourceText(path, textOfFile(await this.files.read(path), path, inventoryFile));
  }

  #decryptedVault(source: SourceText): PlainFile {
    return decryptedFile(source, 'vault', this.vault.decrypt(source.text, { file: source.file, line: 1 }));
  }

  /** The value of a YAML text with Ansible's tags. */
  yaml(source: SourceText, encryption?: Encryption): YamlNode | undefined {
    const { root, errors, warnings } = readYamlDocument(source, {
      orJson: true,
      lookAlikes: lookAlikesIn(encryption) ?? 'refused-in-syntax',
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
    const found = this.findings.errors.splice(before);
    const isOfYaml = (error: FleetError): boolean => yamlLookAlike.detailsOf(error) !== undefined;
    const lines = new Set<number | undefined>();
    const others: FleetError[] = [];
    for (const error of found.filter((one) => !isOfYaml(one))) {
      const namesCharacter = [nameWithLookAlike, varsNameWithLookAlike].some(({ detailsOf }) =>
        detailsOf(error),
      );
      const explained = namesCharacter ? error : explainedError(error, source);
      const line = explained.where?.line;
      if (explained !== error && lines.has(line)) continue;
      if (explained !== error || namesCharacter) lines.add(line);
      others.push(explained);
    }
    // The other errors say what the character has led to, so they take precedence in their line.
    const ofYaml = found.filter((error) => isOfYaml(error) && !lines.has(error.where?.line));
    for (const error of [...ofYaml, ...others]) this.findings.errors.push(error);
    return result;
  }
}

/** A variable's value, with the source position of its name. */
export function writtenValue({ keyNode, node }: YamlEntry): WrittenValue {
  const { value, isWholeFloat } = node;
  const written = { value, source: keyNode.source, offset: keyNode.offset };
  return isWholeFloat ? { ...written, isWholeFloat } : written;
}
