//! Evaluates a JSONPath. `None` stands for an error, such as an index out of range, and gives an empty cell. A missing field is not an error.

use serde_json::Value;

use super::BYTES_PER_STEP;
use super::parse::Step;

/// Values that the paths of one row may visit: enough for `..` over an object of 1 MiB. Chained unions would otherwise grow exponentially.
const MAX_STEPS: usize = 250_000;

type Values<'a> = Vec<&'a Value>;

/// Counts the work for one row.
#[derive(Default)]
pub struct Selector {
    steps: usize,
}

impl Selector {
    pub fn select<'a>(&mut self, path: &'a [Step], input: Values<'a>) -> Option<Values<'a>> {
        path.iter().try_fold(input, |values, step| self.step(step, &values))
    }

    pub fn charge(&mut self, steps: usize) -> Option<()> {
        self.steps += steps;
        (self.steps <= MAX_STEPS).then_some(())
    }

    fn step<'a>(&mut self, step: &'a Step, input: &[&'a Value]) -> Option<Values<'a>> {
        self.charge(1 + input.len())?;
        let mut output = Vec::new();
        match step {
            Step::Field(name) => output.extend(input.iter().filter_map(|value| value.get(name))),
            Step::Children => output = self.children(input)?,
            Step::Descendants => self.descend(input, &mut output)?,
            Step::Index(-1) => output = self.slice(input, -1, None, 1)?,
            Step::Index(index) => output = self.slice(input, *index, Some(index.checked_add(1)?), 1)?,
            Step::Slice { start, end, stride } => output = self.slice(input, *start, *end, *stride)?,
            Step::Union(paths) => {
                for path in paths {
                    output.extend(self.select(path, input.to_vec())?);
                }
            }
            Step::Exists(path) => {
                output = self.items(input)?;
                // client-go keeps an item for which the path fails.
                output.retain(|item| self.select(path, vec![*item]).is_none_or(|found| !found.is_empty()));
            }
            Step::Compare { left, operator, right } => {
                for item in self.items(input)? {
                    output.extend(self.holds(item, left, operator, right)?.then_some(item));
                }
            }
            Step::Literal(value) => output = vec![value; if value.is_string() { 1 } else { input.len() }],
            Step::Word => return None,
        }
        Some(output)
    }

    fn children<'a>(&mut self, input: &[&'a Value]) -> Option<Values<'a>> {
        let mut output = Vec::new();
        for value in input {
            let before = output.len();
            match value {
                Value::Array(items) => output.extend(items),
                Value::Object(fields) => output.extend(fields.values()),
                _ => {}
            }
            self.charge(output.len() - before)?;
        }
        Some(output)
    }

    /// Filters apply only to lists.
    fn items<'a>(&mut self, input: &[&'a Value]) -> Option<Values<'a>> {
        if input.iter().all(|value| value.is_array()) { self.children(input) } else { None }
    }

    /// Collects every object, list and string that is not empty, parents first.
    fn descend<'a>(&mut self, input: &[&'a Value], output: &mut Values<'a>) -> Option<()> {
        for &value in input {
            let children = self.children(&[value])?;
            if !children.is_empty() || value.as_str().is_some_and(|text| !text.is_empty()) {
                output.push(value);
                self.descend(&children, output)?;
            }
        }
        Some(())
    }

    fn slice<'a>(&mut self, input: &[&'a Value], start: i64, end: Option<i64>, stride: i64) -> Option<Values<'a>> {
        let mut output = Vec::new();
        for value in input.iter().filter(|value| !value.is_null()) {
            let items = value.as_array()?;
            let length = i64::try_from(items.len()).ok()?;
            let [start, end] = [start, end.unwrap_or(length)].map(|bound| if bound < 0 { bound + length } else { bound });
            // client-go skips the remaining lists after an empty slice.
            if start == end {
                break;
            }
            let selected = items.get(usize::try_from(start).ok()?..usize::try_from(end).ok()?)?;
            self.charge(selected.len())?;
            output.extend(selected.iter().step_by(usize::try_from(stride).ok().filter(|stride| *stride > 0)?));
        }
        Some(output)
    }

    fn holds(&mut self, item: &Value, left: &[Step], operator: &str, right: &[Step]) -> Option<bool> {
        let mut operands = [item; 2];
        for (operand, path) in operands.iter_mut().zip([left, right]) {
            *operand = match self.select(path, vec![item])?[..] {
                [] => return Some(false),
                [value] => value,
                _ => return None,
            };
        }
        // Values of different types do not compare, not even an integer and a float.
        let order = match operands {
            [Value::String(left), Value::String(right)] => self.charge(left.len().min(right.len()) / BYTES_PER_STEP).map(|()| left.cmp(right))?,
            [Value::Bool(left), Value::Bool(right)] if matches!(operator, "==" | "!=") => left.cmp(right),
            [left, right] if left.is_f64() && right.is_f64() => left.as_f64().partial_cmp(&right.as_f64())?,
            [left, right] => left.as_i64()?.cmp(&right.as_i64()?),
        };
        match operator {
            "==" => Some(order.is_eq()),
            "!=" => Some(order.is_ne()),
            "<" => Some(order.is_lt()),
            "<=" => Some(order.is_le()),
            ">" => Some(order.is_gt()),
            ">=" => Some(order.is_ge()),
            _ => None,
        }
    }
}
