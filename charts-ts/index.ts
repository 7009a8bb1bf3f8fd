import { Chart } from 'cdk8s';
import { Construct } from 'constructs';
import { settingsFrom, type Settings } from '../common/config/settings.ts';
import { addObjects } from './synth.ts';

export type { Settings };

type DeepPartial<T> = T extends readonly (infer Item)[]
  ? readonly DeepPartial<Item>[]
  : T extends object
    ? { readonly [Key in keyof T]?: DeepPartial<T[Key]> }
    : T;

/** The settings of `holdfast.yaml`. Each one is optional. */
export type HoldfastProps = DeepPartial<Settings>;

/**
 * A holdfast installation in your own cdk8s chart: the objects that `holdfast synth` writes,
 * including the Namespace. It reads neither files nor environment variables for its settings.
 */
export class Holdfast extends Construct {
  /** The effective settings, with defaults. */
  readonly settings: Settings;

  /**
   * Adds the installation's objects to the chart.
   * @param props the settings. `namespace` defaults to the chart's namespace, or else to
   * `holdfast`.
   * @throws Error that names every invalid setting
   */
  constructor(scope: Construct, id: string, props: HoldfastProps = {}) {
    super(scope, id);
    const namespace = props.namespace ?? Chart.of(this).namespace;
    this.settings = settingsFrom([props, namespace === undefined ? {} : { namespace }]);
    addObjects(this.settings, (file) => new Construct(this, file));
  }
}
