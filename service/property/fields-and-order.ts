import { type Values, amount, count, link, required, text, time } from '../resource/field-types.ts';
import { defineResource } from '../resource/resource.ts';

/**
 * Defines the property resource. Validation, the OpenAPI document, the table's columns and the
 * responses are all derived from this list. To add a field, add a line. A new field must be
 * optional, because existing rows do not have it.
 */
export const resource = defineResource({
  name: 'property',
  plural: 'properties',
  sortedBy: 'sold_time',
  fields: {
    address: required(text(255, 'Street address.')),
    suburb_name: text(255, 'Name of the suburb.'),
    property_type: text(100, 'Such as house, unit, townhouse.'),
    bedrooms: count('Number of bedrooms.'),
    bathrooms: count('Number of bathrooms.'),
    carparks: count('Number of parking spaces.'),
    land_size: count('Land area in square meters.'),
    price: amount('Exact decimal with at most two decimal places.'),
    sold_time: time(
      'Time of sale, truncated to seconds and returned in UTC. Input without an offset is UTC.',
    ),
    link: link('An http or https URL. It may contain non-ASCII characters.'),
  },
});

/** The stored column values of one row, without its id. */
export type StoredValues = Values<typeof resource.fields>;
